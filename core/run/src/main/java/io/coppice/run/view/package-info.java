/** The live state of a run, for people. Terminal, page and JSON reports show it. */
package io.coppice.run.view;
