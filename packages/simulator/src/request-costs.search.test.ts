import { effort } from '@themisdb/testing/effort';
import { describeRequestCosts } from './testing/request-costs.ts';

if (effort !== 'standard') describeRequestCosts({ nodes: 3, shards: 4 });
if (effort !== 'quick') {
  describeRequestCosts({ nodes: 5, shards: 5 });
  // Nodes 1 to 5 are the voters of shard 1.
  describeRequestCosts({ nodes: 9, shards: 18, stopped: [1, 2, 4] });
}
if (effort === 'full') {
  describeRequestCosts({ nodes: 3, shards: 1000 });
  describeRequestCosts({ nodes: 100, shards: 400 });
}
