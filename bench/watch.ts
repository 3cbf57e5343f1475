/** The same as `npm run bench -- watch`. */
import './main.ts';
