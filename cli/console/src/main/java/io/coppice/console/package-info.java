/**
 * The entry point of {@code coppice}, and the commands that start a federation or join one. Other
 * commands have packages of their own.
 */
package io.coppice.console;
