/** For `watchPrefix`. */
export interface Resets {
  /**
   * For a map that outlives a watch: clear it here. The whole state follows. It is called once there is a quorum, and
   * again if the watch follows its address to another cluster.
   */
  onReset?: (() => void) | undefined;
}
