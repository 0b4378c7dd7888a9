/** The live state of a run, as the terminal, the web page and JSON reports show it. */
package io.coppice.run.view;
