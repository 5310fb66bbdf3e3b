import { access } from './pages/access/entry.ts';
import { activity } from './pages/activity/entry.ts';
import { audit } from './pages/audit/entry.ts';
import { backups } from './pages/backups/entry.ts';
import { browse } from './pages/browse/entry.ts';
import { certificates } from './pages/certificates/entry.ts';
import { graph } from './pages/graph/entry.ts';
import { metrics } from './pages/metrics/entry.ts';
import { moves } from './pages/moves/entry.ts';
import { overview } from './pages/overview/entry.ts';
import { query } from './pages/query/entry.ts';
import { schema } from './pages/schema/entry.ts';
import { series } from './pages/series/entry.ts';
import { settings } from './pages/settings/entry.ts';
import { shards } from './pages/shards/entry.ts';
import { vectors } from './pages/vectors/entry.ts';
import type { PageEntry } from './page-entry.ts';

/** All pages, in the order of the navigation. A page is a folder in `pages/` and a line here. */
export const pages: readonly PageEntry[] = [
  overview,
  query,
  browse,
  schema,
  graph,
  vectors,
  series,
  shards,
  moves,
  metrics,
  activity,
  backups,
  access,
  certificates,
  audit,
  settings,
];
