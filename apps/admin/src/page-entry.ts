import type { ComponentType } from 'react';
import type { IconName } from './look/icons.ts';
import type { Words } from './words/language.ts';

/** What the shell has to know of a page before it is loaded. */
export interface PageEntry {
  /** First part of its address after `/ui/`; empty for the first page. */
  readonly path: string;
  readonly name: Words<string>;
  readonly icon: IconName;
  /** Its group in the navigation; without one it stands at the top, or, for `end`, at the bottom. */
  readonly group?: 'data' | 'cluster' | 'security' | 'end';
  /** Opens it after `G`. */
  readonly key?: string;
  /** One of the four that a phone shows at the bottom. */
  readonly isMain?: boolean;
  readonly load: () => Promise<ComponentType>;
}
