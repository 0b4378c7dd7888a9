/** Two programs that use Coppice as a library. */
package clinic;
