import { testClientsOf } from './old-clients.ts';
import { testPlannersBeside } from './planners.ts';
import { testUpgradeFrom } from './with-service.ts';

testUpgradeFrom('0.4.0', 5);
testPlannersBeside('0.4.0', 5);
testClientsOf('0.4.0');
