/** The same as `npm run bench -- resumed-watchers`. */
import './main.ts';
