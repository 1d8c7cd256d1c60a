import { testClientsOf } from './old-clients.ts';
import { testPlannersBeside } from './planners.ts';
import { testUpgradeFrom } from './with-service.ts';

testUpgradeFrom('0.7.0', 6);
testPlannersBeside('0.7.0', 6);
testClientsOf('0.7.0');
