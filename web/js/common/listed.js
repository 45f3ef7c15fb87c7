/**
 * A member's prefix watch with `onReset` calls its property of this name once it has reported the whole state. It is
 * not public: `usePrefix` sets it, so that it renders no partial list.
 */
export const ON_LISTED = Symbol("onListed");
