import { testClientsOf } from './old-clients.ts';
import { testPlannersBeside } from './planners.ts';
import { testUpgradeFrom } from './with-service.ts';

testUpgradeFrom('0.3.0', 4);
testPlannersBeside('0.3.0', 4);
testClientsOf('0.3.0');
