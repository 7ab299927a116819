// Shop is a web shop that loses no order: not when a worker dies, and not when the server loses its power. It is an example of all
// that is in package messaging. Start it, and open the page whose address it prints:
//
//	go run ./examples/shop
//
// It brings its own Millrace, and keeps everything in the directory shop-data. --help lists the flags for the directory and the ports.
//
//   - order.go has the way of an order: it is paid, packed and mailed, or undone. Begin here.
//   - books.go has the accounts of the customers and the shelves.
//   - board.go has what the page shows of all that.
//   - shop.go says what a worker does.
//
// Around it are the page, the processes of the workers, and the server with a switch for its power.
//
// Nothing imports it.
package main
