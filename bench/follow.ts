/** The same as `npm run bench -- follow`. */
import './main.ts';
