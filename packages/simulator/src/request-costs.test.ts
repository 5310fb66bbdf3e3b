import { describeRequestCosts } from './testing/request-costs.ts';

describeRequestCosts({ nodes: 3, shards: 4 });
