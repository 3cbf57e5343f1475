/** The same as `npm run bench -- collections`. */
import './main.ts';
