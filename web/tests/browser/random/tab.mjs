// A tab that is driven through the DevTools protocol alone. Puppeteer's pages cost more, and do not survive a crash.

import { EventEmitter, once } from "node:events";

/** Emits `report` with each report of its pages, and with their uncaught errors. */
export class Tab extends EventEmitter {
  #session;
  /** @type {"frozen" | "away" | "crashed" | undefined} Why the application is not running. */
  absence;

  static async open(browser, name, url) {
    const { targetId } = await browser.send("Target.createTarget", { url: "about:blank", background: true });
    const session = await browser.connection().createSession({ targetId });
    const tab = new Tab(session, name, url);
    tab.close = () => browser.send("Target.closeTarget", { targetId });
    await Promise.all([session.send("Runtime.enable"), session.send("Runtime.addBinding", { name: "report" })]);
    return tab;
  }

  constructor(session, name, url) {
    super();
    this.#session = session;
    this.name = name;
    this.url = url;
    session.on("Runtime.bindingCalled", ({ payload }) => {
      const report = JSON.parse(payload);
      this.emit("report", report);
      if (report.type === "shown") this.emit("shown");
    });
    session.on("Runtime.exceptionThrown", ({ exceptionDetails: { exception, text } }) => {
      this.emit("report", { type: "uncaught", message: exception?.description ?? text });
    });
    session.on("Inspector.targetCrashed", () => this.emit("crashed"));
  }

  send(method, parameters) {
    return this.#session.send(method, parameters);
  }

  async evaluate(expression) {
    const options = { expression, awaitPromise: true, returnByValue: true };
    const { result, exceptionDetails } = await this.send("Runtime.evaluate", options);
    if (exceptionDetails) throw new Error(`${this.name}: ${expression}: ${result.description}`);
    return result.value;
  }

  /** Calls a method of the page's `app`. */
  app(method, argument) {
    return this.evaluate(`app.${method}(${JSON.stringify(argument) ?? ""})`);
  }

  /** Resolves once the next page is shown, which is before it has joined. */
  async #navigate(method, parameters) {
    await Promise.all([once(this, "shown"), this.send(method, parameters)]);
  }

  /** Runs a script that navigates. It waits for a task of its own, so that the command is answered first. */
  navigateBy(script) {
    return this.#navigate("Runtime.evaluate", { expression: `void setTimeout(() => ${script})` });
  }

  load() {
    return this.#navigate("Page.navigate", { url: this.url });
  }

  async goAway() {
    this.absence = "away";
    await this.#navigate("Page.navigate", { url: new URL("/away", this.url).href });
  }

  async freeze() {
    this.absence = "frozen";
    await this.send("Page.setWebLifecycleState", { state: "frozen" });
  }

  async crash() {
    this.absence = "crashed";
    const crashed = once(this, "crashed");
    this.send("Page.crash").catch(() => {});
    await crashed;
  }

  /** Ends the absence, if there is one. */
  async comeBack() {
    if (this.absence === "frozen") await this.send("Page.setWebLifecycleState", { state: "active" });
    if (this.absence === "away") await this.navigateBy("history.back()");
    if (this.absence === "crashed") await this.load();
    this.absence = undefined;
  }
}
