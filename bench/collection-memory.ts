/** The same as `npm run bench -- collection-memory`. */
import './main.ts';
