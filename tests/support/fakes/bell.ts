/** Waits for changes without a clock: the code that changes something calls `ring`. */
export class Bell {
  #wake: () => void = () => {};

  ring(): void {
    this.#wake();
  }

  /**
   * Resolves once `holds` returns true. Checks it now and after each ring. Only one caller may wait at a
   * time.
   */
  async until(holds: () => boolean): Promise<void> {
    while (!holds()) await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}
