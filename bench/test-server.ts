/** The same as `npm run bench -- test-server`. */
import './main.ts';
