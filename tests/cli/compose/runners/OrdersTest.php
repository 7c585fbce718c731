<?php
class OrdersTest extends PHPUnit\Framework\TestCase
{
    public static function totals(): array
    {
        return [[1], 'two' => [2]];
    }

    /** @dataProvider totals */
    #[PHPUnit\Framework\Attributes\DataProvider('totals')]
    public function testTotal(int $total): void
    {
        $this->assertSame(1, $total);
    }

    public function testHookIsHidden(): void
    {
        $this->assertFalse(getenv('PHP_INI_SCAN_DIR'));
        $this->assertSame($GLOBALS['argv'], $_SERVER['argv']);
    }

    public function testSkipped(): void
    {
        $this->markTestSkipped('off');
    }

    public function testError(): void
    {
        throw new RuntimeException('no database');
    }
}
