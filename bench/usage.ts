/** The same as `npm run bench -- usage`. */
import './main.ts';
