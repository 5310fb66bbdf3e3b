import { describeRequestCosts } from '../../testing/request-costs.ts';

describeRequestCosts(3, 4);
