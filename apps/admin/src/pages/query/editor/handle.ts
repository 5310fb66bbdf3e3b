/** The page's interface to the open editor. It is a separate module because the editor is loaded lazily. */
export interface EditorHandle {
  selection(): string;
  /** Inserts text at the cursor. */
  insert(text: string): void;
  goTo(offset: number): void;
  /** Closes the suggestion list. */
  settle(): void;
}

export const editorHandle: { current: EditorHandle | undefined } = { current: undefined };
