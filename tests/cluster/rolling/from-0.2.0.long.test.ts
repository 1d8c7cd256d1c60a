import { testPlannersBeside } from './planners.ts';
import { testUpgradeFrom } from './with-service.ts';

testUpgradeFrom('0.2.0', 3);
testPlannersBeside('0.2.0', 3);
