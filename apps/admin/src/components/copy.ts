import { current } from '../i18n/language.ts';
import { showToast } from './toast.tsx';

const words = {
  en: { copied: 'Copied', refused: 'The browser does not allow copying' },
  de: { copied: 'Kopiert', refused: 'Der Browser lässt das Kopieren nicht zu' },
};

/** Copies text to the clipboard. Browsers allow this only on localhost or over HTTPS. */
export function copy(text: string): void {
  const { copied, refused } = words[current()];
  const clipboard = navigator.clipboard as Clipboard | undefined;
  if (clipboard === undefined) return showToast(refused);
  clipboard.writeText(text).then(
    () => showToast(copied),
    () => showToast(refused),
  );
}
