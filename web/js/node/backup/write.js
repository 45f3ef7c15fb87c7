export async function backup() {}
