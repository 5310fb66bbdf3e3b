import type { ComponentType } from 'react';
import type { IconName } from '../theme/icons.ts';
import type { Words } from '../i18n/language.ts';

/** The metadata that the shell needs about a page before loading it. */
export interface PageEntry {
  /** The first path segment after `/ui/`. Empty for the home page. */
  readonly path: string;
  readonly name: Words<string>;
  readonly icon: IconName;
  /** The navigation group. Pages without a group appear at the top, and `end` pages at the bottom. */
  readonly group?: 'data' | 'cluster' | 'security' | 'end';
  /** The key that opens the page when pressed after `G`. */
  readonly key?: string;
  /** Whether the page is one of the four in a phone's tab bar. */
  readonly isMain?: boolean;
  readonly load: () => Promise<ComponentType>;
}
