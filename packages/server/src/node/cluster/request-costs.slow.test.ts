import { describeRequestCosts } from '../../testing/request-costs.ts';

describeRequestCosts(3, 64);
describeRequestCosts(7, 28);
