// PaxosKV needs no setting. This one keeps the test's build from looking for Next.js upgrades on the internet.
export default { experimental: { agentUpgrade: false } };
