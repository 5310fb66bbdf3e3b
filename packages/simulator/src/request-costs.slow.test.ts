import { describeRequestCosts } from './testing/request-costs.ts';

describeRequestCosts({ nodes: 5, shards: 5 });
describeRequestCosts({ nodes: 3, shards: 1000 });
describeRequestCosts({ nodes: 100, shards: 400 });
