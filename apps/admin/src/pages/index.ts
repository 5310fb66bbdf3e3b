import { access } from './access/entry.ts';
import { activity } from './activity/entry.ts';
import { audit } from './audit/entry.ts';
import { backups } from './backups/entry.ts';
import { browse } from './browse/entry.ts';
import { certificates } from './certificates/entry.ts';
import { graph } from './graph/entry.ts';
import { metrics } from './metrics/entry.ts';
import { moves } from './moves/entry.ts';
import { overview } from './overview/entry.ts';
import { query } from './query/entry.ts';
import { schema } from './schema/entry.ts';
import { search } from './search/entry.ts';
import { series } from './series/entry.ts';
import { settings } from './settings/entry.ts';
import { shards } from './shards/entry.ts';
import { sizes } from './sizes/entry.ts';
import { statements } from './statements/entry.ts';
import { tenants } from './tenants/entry.ts';
import { vectors } from './vectors/entry.ts';
import type { PageEntry } from '../routing/page-entry.ts';

/**
 * All pages, in the order of the navigation. To add a page, create a folder in `pages/` and list the page
 * here.
 */
export const pages: readonly PageEntry[] = [
  overview,
  query,
  browse,
  schema,
  search,
  graph,
  vectors,
  series,
  shards,
  moves,
  metrics,
  sizes,
  tenants,
  activity,
  statements,
  backups,
  access,
  certificates,
  audit,
  settings,
];
