/** The command {@code run}. It starts, shows, steers and archives runs. */
package io.coppice.console.run;
