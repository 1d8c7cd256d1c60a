/** Where a broker keeps the small texts with which it proves what its store is. */
export interface Notes {
  /** Returns the text that was saved last under this name, if any. */
  load(name: 'identity'): string | null | undefined | Promise<string | null | undefined>;
  /** Replaces a text, atomically and durably. */
  save(name: 'identity' | 'seen', text: string): unknown;
  /** Stores the note `seen` as part of the next change of any record. */
  stage?(name: 'seen', text: string): void;
}
