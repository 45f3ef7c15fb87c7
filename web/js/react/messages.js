// `useMessages`. `react.d.ts` documents it.

import { useEffect } from "react";

import { ignore } from "../common/errors.js";
import { subscribe } from "../common/subscribe.js";
import { useListener } from "./react.js";

/** @import { Mailbox, Message } from "../messages.js" */

/** @type {(mailbox: Mailbox | undefined, listener: (message: Message) => unknown) => void} */
export function useMessages(mailbox, listener) {
  const notify = useListener(listener);
  useEffect(() => {
    if (!mailbox) return undefined;
    const stop = subscribe(mailbox, notify);
    return () => {
      // This keeps the loop for a component that mounts in the same commit, with any message that it has just taken.
      queueMicrotask(subscribe(mailbox, ignore));
      stop();
    };
  }, [mailbox, notify]);
}
