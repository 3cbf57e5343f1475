/** The same as `npm run bench -- scripts`. */
import './main.ts';
