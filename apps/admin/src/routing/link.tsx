import type { MouseEvent, ReactElement } from 'react';
import { go, type AnchorProps } from './address.ts';

/** An internal link that navigates without a reload but can still be opened in a new tab. */
export function Link({ onClick, ...props }: AnchorProps & { readonly href: string }): ReactElement {
  const follow = (event: MouseEvent<HTMLAnchorElement>): void => {
    onClick?.(event);
    const isPlain = !(event.ctrlKey || event.metaKey || event.shiftKey || event.altKey);
    if (event.defaultPrevented || !isPlain || event.button !== 0) return;
    event.preventDefault();
    go(props.href);
  };
  return <a {...props} onClick={follow} />;
}
