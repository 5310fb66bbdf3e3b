/**
 * Writes control characters as escapes, so that a stored text cannot command a terminal. Tabs and line ends stay.
 * JSON keeps its meaning, because only its strings can have such characters.
 */
export function escapeControls(text: string): string {
  return text.replace(
    /[^\P{Cc}\t\n\r]|\r(?!\n)/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
