// Draws a number and makes three assertions. With the argument `fail`, the first one fails.
package main

import (
	"fmt"
	"os"

	"github.com/antithesishq/antithesis-sdk-go/assert"
	"github.com/antithesishq/antithesis-sdk-go/random"
)

func main() {
	number := random.GetRandom()
	fmt.Println("draw", number)
	assert.Always(os.Args[1] != "fail", "the balance is never negative", map[string]any{"draw": fmt.Sprint(number)})
	assert.Sometimes(number%2 == 0, "the draw is even", nil)
	if len(os.Args) > 2 {
		assert.Sometimes(true, "a refund happens", nil)
	}
}
